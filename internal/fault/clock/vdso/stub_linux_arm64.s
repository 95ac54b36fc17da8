#include "go_asm.h"
#include "textflag.h"

// stub never runs where it is linked. It is copied into a vDSO, so it follows the C calling
// convention and refers to nothing but itself and the block after it. No instruction may need the
// assembler's temporary register, which C expects to be preserved, or a literal pool.

#define BLOCK	const_codeSize
#define PARAMS	(BLOCK+block_params)

TEXT stub<>(SB), NOSPLIT|NOFRAME, $0
original:
	// The place of the trampoline.
	WORD	$0; WORD $0; WORD $0; WORD $0
	WORD	$0; WORD $0; WORD $0; WORD $0

	// The entry points, 8 bytes apart, in the order of hooked. This vDSO has no time.
	B	gettime
	NOOP

	// int gettimeofday(struct timeval *tv, struct timezone *tz)
	SUB	$32, RSP
	STP	(R30, R0), 0(RSP)
	CBZ	R1, timeval
	MOVD	ZR, R0
	MOVD	$169, R8 // SYS_gettimeofday, for tz alone
	SVC

timeval:
	MOVD	8(RSP), R1
	CBZ	R1, success
	MOVD	$const_Realtime, R0
	BL	gettime // a timeval has the layout of a timespec
	MOVD	8(RSP), R1
	MOVD	8(R1), R2
	MOVD	$1000, R3
	UDIV	R3, R2
	MOVD	R2, 8(R1)
	B	success

gettime:
	// int clock_gettime(clockid_t id, struct timespec *ts)
	CMPW	$const_clockIDs, R0
	BHS	original
	ADR	original, R9
	ADD	R0.UXTW, R9, R2
	MOVB	(BLOCK+block_sources)(R2), R2
	TBNZ	$63, R2, original
	SUB	$32, RSP
	STP	(R30, R1), 0(RSP)
	MOVD	R2, 16(RSP)

retry:
	MOVD	(PARAMS+Params_Version)(R9), R3
	MOVD	R3, 24(RSP)
	MOVD	16(RSP), R0
	BL	original
	CBNZW	R0, return
	ADR	original, R9
	LDP	8(RSP), (R1, R2)
	ADD	R2<<3, R9, R2
	MOVZ	$0xca00, R7 // 1e9
	MOVK	$(0x3b9a<<16), R7
	LDP	(R1), (R3, R4)
	MADD	R7, R4, R3, R3
	MOVD	(PARAMS+Params_Base)(R2), R4
	SUB	R4, R3
	MOVD	(PARAMS+Params_Rate)(R9), R4
	SMULH	R4, R3, R5
	MUL	R4, R3
	EXTR	$32, R3, R5, R3
	MOVD	(PARAMS+Params_Value)(R2), R4
	ADD	R4, R3
	MOVD	24(RSP), R4
	MOVD	(PARAMS+Params_Version)(R9), R5
	CMP	R4, R5
	BNE	retry

	// Split into seconds and nanoseconds.
	UDIV	R7, R3, R4
	MSUB	R7, R3, R4, R3
	STP	(R4, R3), (R1)

success:
	MOVD	ZR, R0

return:
	MOVD	0(RSP), R30
	ADD	$32, RSP
	RET

// func stubAddress() *[codeSize]byte
TEXT ·stubAddress(SB), NOSPLIT, $0-8
	MOVD	$stub<>(SB), R0
	MOVD	R0, ret+0(FP)
	RET
