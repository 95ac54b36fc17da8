// Package text has no code. The packages below it format and read small pieces of text, such as plurals,
// excerpts of logs and ranges of node names. They know nothing of clusters, so every layer may use them.
package text
