module github.com/distkit/dist/internal/cicheck

go 1.26.0

require (
	github.com/pelletier/go-toml/v2 v2.4.3
	go.yaml.in/yaml/v3 v3.0.5
	golang.org/x/sys v0.44.0
)
