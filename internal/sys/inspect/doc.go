// Package inspect has a test binary that runs tell others of the same user what
// its nodes are doing: dist dump asks it.
//
// A [Server] is found by its file in a directory that is its user's alone, which
// is locked as long as the test binary lives; one that is not is removed by
// whoever comes across it. It listens on a Unix socket beside it, and answers
// one question a connection, to whoever is the same user and knows the secret
// that is in the file. Nothing can be changed by asking.
//
// The files are in dist/tests in the user's cache directory, or in dist-tests-UID in the
// temporary directory if the former cannot be written. A test binary answers from a tenth
// of a second after its first test has asked for a cluster until its tests have ended. On
// Windows it does not.
package inspect
