// Command devices provides hardware that can fall sick: a FUSE file system and network cables. It
// reads commands from standard input, confirms each with a line, and exits at the end of the input.
//
//	mount BACKING MOUNTPOINT     serve a directory
//	cable A B                    create two TAP interfaces, and connect them
//	sync PID DURATION            delay each sync of a process
//	hang-writes PID, hang-reads PID
//	starve PID                   let it run for a tenth of the time
//	loss A PERCENT, delay A DURATION, mtu A BYTES     impair both directions of a cable
//	one-way A                    drop the frames from A to B
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// The pauses are shorter than the election timeouts of both systems.
func starve(pid int) {
	for syscall.Kill(pid, syscall.SIGSTOP) == nil {
		time.Sleep(90 * time.Millisecond)
		_ = syscall.Kill(pid, syscall.SIGCONT)
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	cables := map[string]*cable{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); fmt.Println("ok") {
		words := strings.Fields(input.Text())
		number := func(index int) int { return must(strconv.Atoi(words[index])) }
		switch words[0] {
		case "mount":
			mountDisk(words[1], words[2])
		case "cable":
			cables[words[1]] = connect(words[1], words[2])
		case "sync":
			diskFaults.Store(number(1), diskFault{syncDelay: must(time.ParseDuration(words[2]))})
		case "hang-writes":
			diskFaults.Store(number(1), diskFault{hangsWrites: true})
		case "hang-reads":
			diskFaults.Store(number(1), diskFault{hangsReads: true})
		case "starve":
			go starve(number(1))
		case "loss":
			cables[words[1]].fault.Store(&cableFault{lossPercent: must(strconv.ParseFloat(words[2], 64))})
		case "delay":
			cables[words[1]].fault.Store(&cableFault{delay: must(time.ParseDuration(words[2]))})
		case "mtu":
			cables[words[1]].fault.Store(&cableFault{longestFrame: number(2)})
		case "one-way":
			cables[words[1]].fault.Store(&cableFault{isOneWay: true})
		default:
			panic("unknown command " + words[0])
		}
	}
}
