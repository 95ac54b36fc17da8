//go:build linux

package main

// edits has the changes to each package. The functions that they call are in the directory added.
var edits = map[string][]edit{
	"runtime": {
		// The scheduler.
		before("last := lastmoduledatap", "simBoot()"),
		onEntry("runqput(pp *p, gp *g, next bool)", "if simHold(gp) { return }"),
		replace("bubble.decActive()\n\t}\n\n\tschedule()", "bubble.decActive()\n\t}\n\n\tsimParked(gp); schedule()"),
		replace("gdestroy(gp)\n\tschedule()", "gdestroy(gp)\n\tif gp == sim.turn.ptr() { simNext() }; schedule()"),
		onEntry("Gosched()", "if simSelf() != nil { simHooks.yield(); return }"),
		onEntry("selectgo(cas0 *scase, order0 *uint16, pc0 *uintptr, nsends, nrecvs int, block bool) (int, bool)", "simPoll()"),
		onEntry("selectnbrecv(elem unsafe.Pointer, c *hchan) (selected, received bool)", "simPoll()"),
		onEntry("selectnbsend(c *hchan, elem unsafe.Pointer) (selected bool)", "simPoll()"),
		after("setGNoWB(&mp.curg, gnext)", "; if bubble != nil { sim.turn.set(gnext) }"),
		onEntry("gopreempt_m(gp *g)", "if gp.bubble != nil { simHooks.watch(gp) }"),
		onEntry("poll_runtime_Semacquire(addr *uint32)", "if simSelf() != nil { semacquire1(addr, false, 0, 0, waitReasonSyncMutexLock); return }"),
		onEntry("(t *semTable) rootFor(addr *uint32) *semaRoot", "if root := simSemaRoot(addr); root != nil { return root }"),
		onEntry("isSystemGoroutine(gp *g, fixed bool) bool", "if gp.startpc == abi.FuncPCABIInternal(simMain) { return false }"),

		// Threads and processors are not the program's to see.
		onEntry("GOMAXPROCS(n int) int", "if simSelf() != nil { return simCPUs }"),
		onEntry("NumCPU() int", "if simSelf() != nil { return simCPUs }"),
		onEntry("SetDefaultGOMAXPROCS()", "if simSelf() != nil { return }"),
		onEntry("LockOSThread()", "if simSelf() != nil { return }"),
		onEntry("SetCPUProfileRate(hz int)", `if simEnabled { throw("unsupported: a CPU profile of a simulated process") }`),
		onEntry("StartTrace() error", `if simEnabled { throw("unsupported: an execution trace of a simulated process") }`),

		// A process is a bubble of testing/synctest, but only so that goroutines and timers inherit it.
		onEntry("(bubble *synctestBubble) changegstatus(gp *g, oldval, newval uint32)", "if simEnabled { return }"),
		onEntry("synctest_isInBubble() bool", "if simEnabled { return false }"),
		after("if b := getg().bubble; b != nil", " && !simEnabled"),
		after("c.timer = &t.timer", "; c.bubble = getg().bubble"),
		before(`print(" [", status)`, "status = simStatus(status)"),
		replace(`print(" (durable)")`, ""),
		replace(`print(", synctest bubble ", bubble.id)`, ""),

		// Processes.
		onEntry("syscall_runtime_envs() []string", "if p := simSelf(); p != nil { return p.env }"),
		onEntry("os_runtime_args() []string", "if p := simSelf(); p != nil { return p.args }"),
		replace("(unsafe.Pointer(&p))\n\t\t\tf()", "(unsafe.Pointer(&p))\n\t\t\tif !simInit(f) { break }"),
		onEntry("NumGoroutine() int", "if p := simSelf(); p != nil { return p.goroutines() }"),
		onEntry("syscall_Exit(code int)", "if simGuest() != nil { simExit(code) }"),
		onEntry("fatalpanic(msgs *_panic)", "simMayCrash(msgs, \"\", sys.GetCallerPC(), sys.GetCallerSP())"),
		onEntry("fatal(s string)", "simMayCrash(nil, s, sys.GetCallerPC(), sys.GetCallerSP())"),
		onEntry("throw(s string)", "sim.ending = true"),
		replaceAll(`throw("fault")`, `fatal("fault")`),
		before(`throw("stack overflow")`, "simHooks.overflow(gp)"),
		replace("\t\twriteErr(b)", "\t\tsimPrint(b)"),
		replace("if !showf(gp) {", "if !showf(gp) || simHides(me, gp) {"),
		onEntry("scanstack(gp *g, gcw *gcWork) int64", "if simIsDead(gp) { return 0 }"),

		// Signals.
		onEntry("signal_enable(s uint32)", "if simEnabled { simSetSignal(s, simNotified); return }"),
		onEntry("signal_disable(s uint32)", "if simEnabled { simSetSignal(s, simDefault); return }"),
		onEntry("signal_ignore(s uint32)", "if simEnabled { simSetSignal(s, simIgnored); return }"),
		onEntry("signal_ignored(s uint32) bool", "if p := simSelf(); p != nil { return p.dispositions[s] == simIgnored }"),
		onEntry("signal_recv() uint32", "if simEnabled { return simReceiveSignal() }"),
		onEntry("signalWaitUntilIdle()", "if simEnabled { simAwaitSignals(); return }"),

		// Clocks.
		onEntry("time_runtimeNow() (sec int64, nsec int32, mono int64)", "if p := simSelf(); p != nil { simPoll(); return p.readClock() }"),
		replace("//go:linkname nanotime\n", "//go:linkname nanotime runtime.realNanotime\n"), // see simNanotime
		onEntry("internal_sync_nanotime() int64", "if simEnabled { return sim.now + 1 }"),

		// Randomness.
		before("globalRand.state.Init(*seed)", "*seed = [32]byte{1}"),
		onEntry("rand() uint64", "if p := simSelf(); p != nil { return p.maps.next() }"),
		onEntry("cheaprand() uint32", "if simSelf() != nil { return uint32(sim.cheap.next()) }"),
		replace("j := cheaprandn(uint32(norder", "j := simSelectOrder(uint32(norder"),
		replace("t.rand = cheaprand()", "sim.timers++; t.rand = sim.timers"),
		replace("func typehash(t *_type, p unsafe.Pointer, h uintptr) uintptr {\n\tif ",
			"func typehash(t *_type, p unsafe.Pointer, h uintptr) uintptr { if simIsPointer(t) { return simHashPointer(p, h) }\n\tif !t.Pointers() && "),
		onEntry("gcSweep(mode gcMode) bool", "simForgetGarbage()"),
		onEntry("vgetrandom(p []byte, flags uint32) (ret int, supported bool)", "if simEnabled { return -1, false }"),

		// The collector runs at fixed sizes of the heap, and programs cannot observe it.
		onEntry("GC()", "if simEnabled { return }"),
		after("trigger, _ := gcController.trigger()", "; trigger = simHeapGoal()"),
		after("if poolcleanup != nil", " && !simEnabled"),
		onEntry("SetFinalizer(obj any, finalizer any)", "if simEnabled { return }"),
		onEntry("AddCleanup[T, S any](ptr *T, cleanup func(S), arg S) Cleanup", "if simEnabled { return Cleanup{} }"),
		// A weak pointer is a strong one. When it would be cleared depends on how the collector's threads were scheduled.
		onEntry("internal_weak_runtime_registerWeakPointer(p unsafe.Pointer) unsafe.Pointer", "if simEnabled { return p }"),
		onEntry("internal_weak_runtime_makeStrongFromWeak(u unsafe.Pointer) unsafe.Pointer", "if simEnabled { return u }"),

		// Page faults would take a tenth of a trial.
		after("\tsysMapOS(v, n, vmaName)", "; sysHugePageOS(v, n)"),
	},

	"internal/runtime/maps": append(since("go1.27",
		replaceAll("hash = memHash64AES(key,", "hash = simHash(typ, abi.NoEscape(unsafe.Pointer(&key)),"),
		replaceAll("hash = memHash64Fallback(key,", "hash = simHash(typ, abi.NoEscape(unsafe.Pointer(&key)),"),
		replace("hash = memHash64AES(uint64((uintptr)(key)),", "hash = simHash(typ, abi.NoEscape(unsafe.Pointer(&key)),"),
		replace("hash = memHash64Fallback(uint64((uintptr)(key)),", "hash = simHash(typ, abi.NoEscape(unsafe.Pointer(&key)),"),
	), replaceAll("typ.Hasher(", "simHash(typ, ")),

	"math/rand":    {replace("runtime_rand runtime.rand", "runtime_rand runtime.simRandom")},
	"math/rand/v2": {replace("runtime_rand runtime.rand", "runtime_rand runtime.simRandom")},

	"net": {
		onEntry("interfaceTable(ifindex int) ([]Interface, error)", "return simInterfaces(), nil"),
		onEntry("interfaceAddrTable(ifi *Interface) ([]Addr, error)", "return simInterfaceAddrs(), nil"),
	},

	// A program is no test, although it is in the test's binary.
	"testing": {after(`return testBinary == "1"`, ` && !strings.Contains(os.Args[0], "/distsim_")`)},

	"syscall": {
		onEntry("RawSyscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno)", "if simTraps() { return simSyscall(trap, a1, a2, a3, a4, a5, a6) }"),
		onEntry("Syscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno)", "if simTraps() { return simSyscall(trap, a1, a2, a3, a4, a5, a6) }"),
		onEntry("Syscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno)", "if simTraps() { return simSyscall(trap, a1, a2, a3, 0, 0, 0) }"),
		// These would reach Linux from assembly code.
		replaceAll(":= rawSyscallNoError(", ":= simNoError("),
		replaceAll(":= gettimeofday(", ":= simTimeOfDay("),
		onEntry("AllThreadsSyscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno)", "if simTraps() { return simSyscall(trap, a1, a2, a3, 0, 0, 0) }"),
		onEntry("AllThreadsSyscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno)", "if simTraps() { return simSyscall(trap, a1, a2, a3, a4, a5, a6) }"),
		onEntry("forkExec(argv0 string, argv []string, attr *ProcAttr) (pid int, err error)", "if simTraps() { return 0, simExec() }"),
		onEntry("Exec(argv0 string, argv []string, envv []string) (err error)", "if simTraps() { return simExec() }"),
	},

	"internal/syscall/unix": {
		replace(":= fcntl(int32(fd), int32(cmd), int32(arg))", ":= simFcntl(fd, cmd, arg)"),
	},

	"golang.org/x/sys/unix": {
		replaceAll("RawSyscallNoError(SYS_", "simNoError(SYS_"),
		replaceAll("SyscallNoError(SYS_", "simNoError(SYS_"),
		replaceAll(":= gettimeofday(", ":= simTimeOfDay("),
	},

	"internal/poll": {
		replace(":= runtime_pollOpen(", ":= simOpen("),
		replace("\truntime_pollClose(pd.runtimeCtx)", ""),
		replace("\truntime_pollUnblock(", "\tsimUnblock("),
		replace(":= runtime_pollReset(", ":= simReset("),
		replace(":= runtime_pollWait(", ":= simWait("),
		replace("\truntime_pollSetDeadline(", "\tsimSetDeadline("),
	},

	"cmd/link/internal/ld": {
		onEntry("(ctxt *Link) inittasks()", "simLink(ctxt)"),
		replace("if r.Type() != objabi.R_INITORDER {", "if r.Type() != objabi.R_INITORDER || !simImports(ldr, ldr.SymPkg(x), ldr.SymPkg(r.Sym())) {"),
		onEntry("(p *GCProg) AddSym(s loader.Sym)", "if simLayout.marks[s] != 0 { return }"),
		before("// Set alignment, construct result", "simGroup(ldr, symn, sl)"),
		replace("symtab.AddCStringAt(int64(off), ctxt.loader.SymName(s))", "symtab.AddCStringAt(int64(off), simFuncName(ctxt.loader.SymName(s)))"),
		onEntry("addstrdata(arch *sys.Arch, l *loader.Loader, name, value string)", "simSetInPrograms(arch, l, name, value)"),
	},
}
