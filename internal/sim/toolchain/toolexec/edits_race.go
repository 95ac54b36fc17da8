//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file has the edits for -race, which works only on amd64: see sim_race.go. A comment gives the reason for the edits up to the
// next comment.

const aliased = "addr = simRaceAlias(addr)"

var raceEdits = map[string][]edit{
	"runtime": {
		// The machine's goroutines are never seen.
		after("newg.raceignore = 0", "; newg.simHidden = 0; simRaceStart(newg)"),
		before("\tgcAssistBytes int64", "simHidden int32"),
		// A report belongs in the log of its process, and fails only that.
		onEntry("racecallback(cmd uintptr, ctx unsafe.Pointer)", "simRaceNoteReport()"),
		onEntry("RaceErrors() int", "if p := simGuest(); p != nil { return p.simRaceErrors() }"),
		onEntry("racefini()", "if simEnabled { return }"),
		// Timers must not order their goroutines. They run with the identity of their bubble, which Go 1.27 no longer does by itself.
		before("if tsLocal.raceCtx == 0 {", "if bubble != nil { tsLocal = &bubble.timers; simRaceTimer(t, bubble) }"),
		after("gp.racectx = gp.m.p.ptr().timers.raceCtx", "; if bubble != nil { gp.racectx = bubble.timers.raceCtx }"),
		// A lock in a package variable belongs to one node.
		onEntry("raceacquireg(gp *g, addr unsafe.Pointer)", aliased),
		onEntry("racereleaseg(gp *g, addr unsafe.Pointer)", aliased),
		onEntry("racereleaseacquireg(gp *g, addr unsafe.Pointer)", aliased),
		onEntry("racereleasemergeg(gp *g, addr unsafe.Pointer)", aliased),
	},
	// Pools must order neither more nor less in one run than in another.
	"sync": {
		replace("runtime_randn(4) == 0", "simRaceDrops()"),
		onEntry("poolRaceAddr(x any) unsafe.Pointer", "if true { return simRaceItem(x) }"),
	},
	"testing": {
		// Parallel tests start together, as on several processors. Otherwise the locks of this package would order a short one before
		// the next.
		onEntry("(t *T) Parallel()", "defer simLetOthersRun()"),
		// A trial is always verbose. That must not order the tests that log.
		onEntry("(p *chattyPrinter) Updatef(testName, format string, args ...any)", "simHide(); defer simShow()"),
		onEntry("(p *chattyPrinter) Printf(testName, format string, args ...any)", "simHide(); defer simShow()"),
	},
	// -race links the C library, which would make these calls for the real process.
	"syscall": {replaceAll("if cgo_libc_set", "if true || cgo_libc_set")},
}

func init() {
	for pkg, list := range raceEdits {
		for _, e := range list {
			e.needsRace = true
			edits[pkg] = append(edits[pkg], e)
		}
	}
}

// eachRange repeats assembly code for the rows of simRaceRanges. Its verbs get the offsets of begin, size and shift.
func eachRange(code string) (all string) {
	for row := range 4 {
		all += "; " + fmt.Sprintf(code, 24*row, 24*row+8, 24*row+16)
	}
	return all
}

// unlessHidden ends a function of raceFile at once for a goroutine that the detector ignores.
const unlessHidden = "; CMPL g_simHidden(R14), $0; JEQ 2(PC); RET"

// raceAssembly has the edits of raceFile.
var raceAssembly = []edit{
	// The detector would ignore the simulator's accesses anyway, but only after a call of C.
	after("racecalladdr<>(SB), NOSPLIT, $0-0", unlessHidden),
	after("racefuncenter<>(SB), NOSPLIT|NOFRAME, $0-0", unlessHidden),
	after("racefuncexit(SB), NOSPLIT, $0-0", unlessHidden),
	// This does for memory accesses what simRaceAlias does.
	after("\tJAE\tret", eachRange("MOVQ RARG1, R10; SUBQ runtime·simRaceRanges+%d(SB), R10; CMPQ R10, runtime·simRaceRanges+%d(SB); "+
		"MOVQ runtime·simRaceRanges+%d(SB), R13; JB shift")+"; JMP call; shift: ADDQ R13, RARG1"),
	// The detector itself executes an atomic operation, so that gets a copy of the word, which is copied back if it has changed.
	after("\tJAE\tracecallatomic_ignore", eachRange("MOVQ R12, R10; SUBQ runtime·simRaceRanges+%d(SB), R10; CMPQ R10, runtime·simRaceRanges+%d(SB); "+
		"MOVQ runtime·simRaceRanges+%d(SB), R15; JB shift")+"; JMP racecallatomic_ok; shift: TESTQ R15, R15; JEQ racecallatomic_ok"+
		"; MOVQ R12, BX; ANDQ $~7, BX; MOVQ (BX), R10; MOVQ R10, (BX)(R15*1); ADDQ R15, 16(SP)"+
		"; MOVQ g_racectx(R14), RARG0; MOVQ 8(SP), RARG1; MOVQ (SP), RARG2; LEAQ 16(SP), RARG3; CALL racecall<>(SB)"+
		"; MOVQ (BX)(R15*1), R10; CMPQ R10, (BX); JEQ unchanged; MOVQ R10, (BX); unchanged: RET"),
}

// raceFile is the runtime's file with the entry points of the detector.
const raceFile = "race_amd64.s"

// assemble changes a command of the assembler, so that it reads an edited copy of raceFile, if it has that.
func assemble(command []string) error {
	i := slices.IndexFunc(command, func(arg string) bool { return filepath.Base(arg) == raceFile })
	if i < 0 || command[slices.Index(command, "-p")+1] != "runtime" {
		return nil
	}
	f, err := readFile(command[i])
	if err != nil {
		return err
	}
	if err := apply(raceAssembly, "runtime", []*file{f}); err != nil {
		return err
	}
	command[i] = filepath.Join(filepath.Dir(command[slices.Index(command, "-o")+1]), "sim_"+raceFile)
	text := strings.Replace(f.text, "//go:build", "//", 1) // nothing may precede that
	return os.WriteFile(command[i], fmt.Appendf(nil, "#line 1 %q\n%s", f.path, text), 0o600)
}
