// Package golangci makes distvet a module plugin of golangci-lint v2. Importing it registers the linter "distvet".
//
// To use it, save this as .custom-gcl.yml:
//
//	version: v2.15.0
//	plugins:
//	  - module: github.com/distkit/dist
//	    import: github.com/distkit/dist/analyzer/golangci
//	    path: /path/to/dist # once dist is published: version, as in your go.mod
//
// Copy examples/guide/ci/.golangci.yml next to that, or merge it into your own configuration. "golangci-lint custom" then builds
// ./custom-gcl, which you run in place of golangci-lint: "./custom-gcl run". See https://golangci-lint.run/docs/plugins/module-plugins/.
//
// The linter's settings are the flags of distvet without their prefix, each true or false: "unused: false" is -dist.unused=false.
// Both //dist:ignore and //nolint:distvet silence a finding.
//
// gopls cannot load other analyzers. To see findings in an editor, set its golangci-lint command to custom-gcl.
package golangci
