package distkit

import (
	"context"
	"flag"
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/config/preset"
)

const presetHelp = `usage: go tool distkit preset [NAME]

Prints a preset as a section for distributed.toml, or lists the presets.

Examples:

  go tool distkit preset
  go tool distkit preset postgres

Exit status: 0, or 2 if there is no such preset.
`

func setupPreset(*flag.FlagSet) action {
	return func(_ context.Context, args []string, s streams) error {
		if len(args) == 0 {
			_, err := fmt.Fprintln(s.out, strings.Join(preset.Names(), "\n"))
			return err
		}
		if err := noArguments("preset", args[1:]); err != nil {
			return err
		}
		text := preset.Text(args[0])
		if text == nil {
			return fmt.Errorf("there is no preset %q: use one of %s", args[0], strings.Join(preset.Names(), ", "))
		}
		_, err := s.out.Write(text)
		return err
	}
}
