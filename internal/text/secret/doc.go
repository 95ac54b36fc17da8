// Package secret decides what looks like a secret, and masks it in what dist prints or saves. It finds secrets in two ways: by
// their place, such as the password of a URL or a field named token, and by their value, which [Learn] takes from environment variables.
//
// Both are guesses, and SECURITY.md has their limits. A wrong guess garbles a log, so short and common values are left alone.
package secret

// Placeholder replaces a secret.
const Placeholder = "***"
