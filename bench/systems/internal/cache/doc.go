// Package cache is a linearizable key-value store with caches in front of it.
//
// It is held out: if you tune the search, do not read the other files of this directory.
package cache
