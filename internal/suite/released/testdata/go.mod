// This file keeps the records of the releases out of the module that users download.
// Nothing is built in this module: the checks name each program's files, and build them in the root module.
module github.com/semel-go/semel/internal/suite/released/testdata

go 1.26
