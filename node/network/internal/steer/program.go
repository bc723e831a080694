package steer

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// Offsets in the kernel's struct bpf_sk_lookup. The addresses of the other family read as zero.
const (
	packetFamily   = 8
	packetProtocol = 12
	packetClient4  = 16 // the IPv6 address follows
	packetCalled4  = 40 // likewise
	packetPort     = 60
)

// What the program returns.
const (
	refuse = 0 // as if nobody listened
	pass   = 1 // to the socket that was assigned, or else to whoever listens
)

// instructions is this program:
//
//	slot := clients[port, protocol, family, called, client]
//	if there is none, and called != spared { slot = clients[port, protocol, family, zero, client] }
//	if there is none { return pass }
//	if sockets[slot] cannot be assigned { return refuse }
//	return pass
func instructions(clients, sockets *ebpf.Map, spared netip.Addr) asm.Instructions {
	const packet, socket, failed = asm.R6, asm.R7, asm.R8 // these outlive calls
	const key = -keyBytes                                 // on the stack

	number := func(from, to int16, size asm.Size) asm.Instructions {
		return asm.Instructions{asm.LoadMem(asm.R1, packet, from, asm.Word), asm.StoreMem(asm.RFP, key+to, asm.R1, size)}
	}
	address := func(from, to int16) asm.Instructions {
		first := asm.Instructions{
			asm.LoadMem(asm.R1, packet, from, asm.Word), asm.LoadMem(asm.R2, packet, from+4, asm.Word), asm.Or.Reg(asm.R1, asm.R2),
			asm.StoreMem(asm.RFP, key+to, asm.R1, asm.Word),
		}
		return slices.Concat(first, number(from+8, to+4, asm.Word), number(from+12, to+8, asm.Word), number(from+16, to+12, asm.Word))
	}
	lookUp := asm.Instructions{
		asm.LoadMapPtr(asm.R1, clients.FD()), asm.Mov.Reg(asm.R2, asm.RFP), asm.Add.Imm(asm.R2, key), asm.FnMapLookupElem.Call(),
	}
	return slices.Concat(
		asm.Instructions{asm.Mov.Reg(packet, asm.R1), asm.StoreImm(asm.RFP, key+keyBits, 8*(keyBytes-keyPort), asm.Word)},
		number(packetPort, keyPort, asm.Half), number(packetProtocol, keyProtocol, asm.Byte), number(packetFamily, keyFamily, asm.Byte),
		address(packetCalled4, keyCalled), address(packetClient4, keyClient),
		lookUp,
		asm.Instructions{
			asm.JNE.Imm(asm.R0, 0, "found"),
			asm.LoadMem(asm.R1, packet, packetCalled4, asm.Word),
			asm.JEq.Imm32(asm.R1, int32(binary.NativeEndian.Uint32(spared.AsSlice())), "pass"),
			asm.Mov.Imm(asm.R1, 0), asm.StoreMem(asm.RFP, key+keyCalled, asm.R1, asm.DWord), asm.StoreMem(asm.RFP, key+keyCalled+8, asm.R1, asm.DWord),
		},
		lookUp,
		asm.Instructions{
			asm.JEq.Imm(asm.R0, 0, "pass"),

			asm.Mov.Reg(asm.R2, asm.R0).WithSymbol("found"), asm.LoadMapPtr(asm.R1, sockets.FD()), asm.FnMapLookupElem.Call(),
			asm.JEq.Imm(asm.R0, 0, "refuse"),
			asm.Mov.Reg(socket, asm.R0),
			asm.Mov.Reg(asm.R1, packet), asm.Mov.Reg(asm.R2, socket), asm.Mov.Imm(asm.R3, unix.BPF_SK_LOOKUP_F_REPLACE), asm.FnSkAssign.Call(),
			asm.Mov.Reg(failed, asm.R0),
			asm.Mov.Reg(asm.R1, socket), asm.FnSkRelease.Call(),
			asm.JNE.Imm(failed, 0, "refuse"),

			asm.Mov.Imm(asm.R0, pass).WithSymbol("pass"), asm.Return(),
			asm.Mov.Imm(asm.R0, refuse).WithSymbol("refuse"), asm.Return(),
		},
	)
}
