// Package web holds the HTTP rules that the console and its login share: the public
// address, cookies, protective headers and the origin of forms. It also serves HTTP, and
// confines a server without a login to the local machine.
package web
