package main

import (
	"math/rand"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

type cableFault struct {
	lossPercent float64
	delay       time.Duration
	// Zero for no limit.
	longestFrame int
	isOneWay     bool
}

// Copies Ethernet frames between two TAP interfaces, because not every kernel has netem.
type cable struct{ fault atomic.Pointer[cableFault] }

type frame struct {
	bytes []byte
	due   time.Time
}

func connect(a, b string) *cable {
	c := &cable{}
	c.fault.Store(&cableFault{})
	first, second := openTAP(a), openTAP(b)
	go c.carry(first, second, true)
	go c.carry(second, first, false)
	return c
}

func openTAP(name string) *os.File {
	descriptor := must(syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK, 0))
	// struct ifreq of netdevice(7).
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TAP | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	if _, _, code := syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TUNSETIFF,
		uintptr(unsafe.Pointer(&request))); code != 0 {
		panic("cannot create " + name + ": " + code.Error())
	}
	return os.NewFile(uintptr(descriptor), name)
}

// A write fails while its interface is down, which loses the frame as a real cable would.
func (c *cable) carry(from, to *os.File, isForward bool) {
	delayed := make(chan frame, 1<<16)
	go func() {
		for f := range delayed {
			time.Sleep(time.Until(f.due))
			_, _ = to.Write(f.bytes)
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		bytes := buffer[:must(from.Read(buffer))]
		switch fault := c.fault.Load(); {
		case rand.Float64()*100 < fault.lossPercent, fault.isOneWay && isForward,
			fault.longestFrame > 0 && len(bytes) > fault.longestFrame:
		case fault.delay > 0:
			delayed <- frame{append([]byte(nil), bytes...), time.Now().Add(fault.delay)}
		default:
			_, _ = to.Write(bytes)
		}
	}
}
