package trio

import (
	"crypto/sha256"
	"testing"

	"github.com/distkit/dist"
)

// compute stands for a test whose trials take some 20 ms of CPU time.
func compute(t *testing.T) {
	dist.Require(t)
	var sum [sha256.Size]byte
	for range 100_000 {
		sum = sha256.Sum256(sum[:])
	}
}

//dist:nodes=3 simulate
func TestSerial00(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial01(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial02(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial03(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial04(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial05(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial06(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial07(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial08(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial09(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial10(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial11(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial12(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial13(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial14(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial15(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial16(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial17(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial18(t *testing.T) { compute(t) }

//dist:nodes=3 simulate
func TestSerial19(t *testing.T) { compute(t) }
