module github.com/distkit/dist/e2e/browser

go 1.26.0

replace github.com/distkit/dist => ../../

require (
	github.com/chromedp/cdproto v0.159.0
	github.com/chromedp/chromedp v0.23.0
	github.com/distkit/dist v0.0.0-00010101000000-000000000000
)

require (
	github.com/agnivade/levenshtein v1.1.1 // indirect
	github.com/go-json-experiment/json v0.0.0-20260213210345-44df1a37e875 // indirect
	golang.org/x/net v0.54.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
)
