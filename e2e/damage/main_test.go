package damage

import (
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

func init() { testenv.SetParallel(6) } // clients mostly wait for their timeouts

var discardArtifacts = testenv.TempArtifacts()

func TestMain(m *testing.M) { os.Exit(discardArtifacts(dist.Main(m))) }
