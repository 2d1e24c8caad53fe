// Package request is the contract between the inbox's engine, the breakers and the ledger of calls about a
// request to a provider. It imports neither them nor net/http. Each rule has one owner:
//
//   - The engine puts a [Message] into the context of user code, and the ledger a [Call]. There are no other
//     context values.
//   - The breakers write to the [Log] of both: the requests that they admit, and the errors that they return.
//   - [Plan] decides how a request waits that cannot be sent yet.
//   - The marks on an error, such as [RateLimited], tell its readers what it means.
package request
