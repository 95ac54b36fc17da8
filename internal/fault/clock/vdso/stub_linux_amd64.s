#include "go_asm.h"
#include "textflag.h"

// stub never runs where it is linked. It is copied into a vDSO, so it follows the C calling
// convention and refers to nothing but itself and the block after it.

#define BLOCK	const_codeSize
#define PARAMS	(BLOCK+block_params)
#define GETTIME	stub<>+const_trampolineSize(SB)

TEXT stub<>(SB), NOSPLIT|NOFRAME, $0
original:
	// The place of the trampoline.
	QUAD	$0
	QUAD	$0
	QUAD	$0
	QUAD	$0

	// The entry points, 8 bytes apart, in the order of hooked.
	JMP	gettime
	PCALIGN	$8
	JMP	timeofday
	PCALIGN	$8

	// time_t time(time_t *t)
	SUBQ	$24, SP
	MOVQ	DI, 16(SP)
	MOVL	$const_Realtime, DI
	MOVQ	SP, SI
	LEAQ	GETTIME, AX
	CALL	AX
	MOVQ	0(SP), AX
	MOVQ	16(SP), DI
	TESTQ	DI, DI
	JEQ	return
	MOVQ	AX, (DI)
	JMP	return

timeofday:
	// int gettimeofday(struct timeval *tv, struct timezone *tz)
	SUBQ	$24, SP
	MOVQ	DI, 16(SP)
	TESTQ	SI, SI
	JEQ	timeval
	XORL	DI, DI
	MOVL	$96, AX // SYS_gettimeofday, for tz alone
	SYSCALL

timeval:
	MOVL	$const_Realtime, DI
	MOVQ	16(SP), SI
	TESTQ	SI, SI
	JEQ	success
	LEAQ	GETTIME, AX
	CALL	AX // a timeval has the layout of a timespec
	MOVQ	16(SP), SI
	IMUL3Q	$274877907, 8(SI), AX // divide by 1000
	SHRQ	$38, AX
	MOVQ	AX, 8(SI)
	JMP	success

gettime:
	// int clock_gettime(clockid_t id, struct timespec *ts)
	CMPL	DI, $const_clockIDs
	JCC	original
	LEAQ	stub<>(SB), R8
	MOVL	DI, AX
	MOVBLSX	(BLOCK+block_sources)(R8)(AX*1), AX
	TESTL	AX, AX
	JMI	original
	SUBQ	$24, SP
	MOVQ	SI, 0(SP)
	MOVQ	AX, 8(SP)

retry:
	MOVQ	(PARAMS+Params_Version)(R8), DX
	MOVQ	DX, 16(SP)
	MOVL	8(SP), DI
	CALL	R8 // original
	TESTL	AX, AX
	JNE	return
	LEAQ	stub<>(SB), R8
	MOVQ	0(SP), SI
	MOVQ	8(SP), DI
	IMUL3Q	$1000000000, 0(SI), AX
	SUBQ	(PARAMS+Params_Base)(R8)(DI*8), AX
	ADDQ	8(SI), AX
	IMULQ	(PARAMS+Params_Rate)(R8)
	SHRQ	$32, DX, AX
	ADDQ	(PARAMS+Params_Value)(R8)(DI*8), AX
	MOVQ	16(SP), DX
	CMPQ	DX, (PARAMS+Params_Version)(R8)
	JNE	retry

	// Split into seconds and nanoseconds. The reciprocal is exact below 2⁶³.
	MOVQ	AX, CX
	MOVQ	$0x89705f4136b4a598, DX
	MULQ	DX
	SHRQ	$29, DX
	MOVQ	DX, 0(SI)
	IMUL3Q	$1000000000, DX, DX
	SUBQ	DX, CX
	MOVQ	CX, 8(SI)

success:
	XORL	AX, AX

return:
	ADDQ	$24, SP
	RET

// func stubAddress() *[codeSize]byte
TEXT ·stubAddress(SB), NOSPLIT, $0-8
	LEAQ	stub<>(SB), AX
	MOVQ	AX, ret+0(FP)
	RET
