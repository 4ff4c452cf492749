package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/fs"
	"github.com/hanwen/go-fuse/fuse"
)

type diskFault struct {
	syncDelay               time.Duration
	hangsWrites, hangsReads bool
}

// By process ID, so that one mount is a separate disk for each node.
var diskFaults sync.Map

// Passes requests on to a directory. A hung request ends when this program exits.
type disk struct{ fuse.RawFileSystem }

type cancel = <-chan struct{}

func mountDisk(backing, mountpoint string) {
	// go-fuse would log each newer kind of request, such as statx, that the kernel then avoids.
	log.SetOutput(io.Discard)
	second := time.Second
	files := fs.NewNodeFS(must(fs.NewLoopbackRoot(backing)),
		&fs.Options{EntryTimeout: &second, AttrTimeout: &second})
	server := must(fuse.NewServer(disk{files}, mountpoint, &fuse.MountOptions{
		DirectMount: true, FsName: "disk", Name: "disk", MaxWrite: 128 << 10, MaxBackground: 256,
		DisableXAttrs: true,
	}))
	go server.Serve()
	must(0, server.WaitMount())
}

// A request names its thread, and not its process.
func faultOf(request *fuse.InHeader) (found diskFault) {
	diskFaults.Range(func(pid, fault any) bool {
		_, err := os.Stat(fmt.Sprintf("/proc/%d/task/%d", pid, request.Pid))
		if err == nil {
			found = fault.(diskFault)
		}
		return err != nil
	})
	return found
}

func hangIf(condition bool) {
	if condition {
		select {}
	}
}

func delaySync(request *fuse.InHeader) fuse.Status {
	fault := faultOf(request)
	hangIf(fault.hangsWrites)
	time.Sleep(fault.syncDelay)
	// The backing directory is in memory.
	return fuse.OK
}

func (d disk) Fsync(_ cancel, in *fuse.FsyncIn) fuse.Status    { return delaySync(&in.InHeader) }
func (d disk) FsyncDir(_ cancel, in *fuse.FsyncIn) fuse.Status { return delaySync(&in.InHeader) }

// The nodes' output is appended, and is not meant to be on their disks.
func (d disk) Write(c cancel, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	hangIf(in.Flags&syscall.O_APPEND == 0 && faultOf(&in.InHeader).hangsWrites)
	return d.RawFileSystem.Write(c, in, data)
}

func (d disk) Read(c cancel, in *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	hangIf(faultOf(&in.InHeader).hangsReads)
	return d.RawFileSystem.Read(c, in, buffer)
}

// Direct I/O ends in the kernel's FUSE layer, which does not keep the buffers aligned.
func (d disk) Open(c cancel, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	in.Flags &^= syscall.O_DIRECT
	return d.RawFileSystem.Open(c, in, out)
}
