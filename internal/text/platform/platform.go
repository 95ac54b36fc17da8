// Package platform tells users of macOS and Windows how to use the features that need Linux.
package platform

// Page is the page of the manual that has the dev container.
const Page = "docs/reference/devcontainer.md"

// Remedy ends the message about a feature that needs Linux.
const Remedy = "run the tests on Linux: " + Page + " has a docker run line and a dev container in which all faults work"
