// Package differential sends the same requests to holon and to a real kube-apiserver, and compares the answers.
//
// The requests are in testdata/*.yaml. What kube-apiserver answered is recorded beside them, so that `make test-system` needs none.
// `make test-differential` starts one, and checks the records too; RECORD=1 writes them anew. A difference fails the test unless
// differences.yaml gives its reason, and so does a reason for a difference that is gone.
package differential
