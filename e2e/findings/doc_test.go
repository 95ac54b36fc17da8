// Package findings follows failures through their lives: saved, marked as known, moved by edits, fixed, and back.
package findings
