// Package summary writes what a test binary did with clusters to the files from which distkit
// test shows its progress and its summary. Package runtime exports the types of these files.
package summary
