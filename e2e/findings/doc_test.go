// Package findings follows failures through their life cycle: saved, marked as known, moved by edits, fixed, and reintroduced.
package findings
