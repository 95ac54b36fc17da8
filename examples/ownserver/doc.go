// Package ownserver tests explore.InProcess as a team with its own test databases would use it: with a TestMain, and without a
// directive or a bootstrap. The tests start Debian's PostgreSQL, MariaDB and Redis themselves, and skip those that are missing.
//
//	go test -v ./examples/ownserver -parallel=8 -args -sweep
//
// Without -sweep, only a few sweeps on PostgreSQL run.
package ownserver
