import ChildProcesses
import Foundation
import TestTraits
import Testing

@Suite("Supervised process trees", .serialized, .realTime)
struct ProcessTreeTests {
  @Test("the tree outlives its command, until it is killed")
  func leftovers() async throws {
    let scratch = try ScratchDirectory()
    let tree = try ProcessTree(scratch.shell(ScratchDirectory.descendants + "exit 7"))
    let pids = try await scratch.pids()
    try await waitUntil { tree.state.exitStatus == .exited(7) }
    #expect(!tree.state.isGone)
    tree.signal(SIGKILL)
    try await waitUntil { tree.state.isGone }
    #expect(!pids.contains(where: isRunning))
    #expect(!tree.state.hasExpired)
  }

  @Test("a signal reaches every descendant")
  func signals() async throws {
    let scratch = try ScratchDirectory()
    let tree = try ProcessTree(scratch.shell(ScratchDirectory.descendants + "wait"))
    _ = try await scratch.pids()
    tree.signal(SIGUSR1)
    try await waitUntil { tree.state.isGone }
    #expect(tree.state.exitStatus == .signalled(SIGUSR1))
  }

  @Test("the deadline kills a tree, even one that keeps forking")
  func deadline() async throws {
    let scratch = try ScratchDirectory()
    let forking = "for i in $(seq 500); do (setsid sleep 60 &); sleep 0.01; done; sleep 60"
    let tree = try ProcessTree(
      scratch.shell(ScratchDirectory.descendants + forking), deadline: .now + .seconds(60))
    let pids = try await scratch.pids()
    tree.setDeadline(.now + .milliseconds(50))
    try await waitUntil { tree.state.isGone }
    #expect(tree.state.hasExpired)
    #expect(!pids.contains(where: isRunning))
  }

  @Test("a tree that loses its owner is killed")
  func dropped() async throws {
    let scratch = try ScratchDirectory()
    let pids: [Int32]
    do {
      let tree = try ProcessTree(scratch.shell(ScratchDirectory.descendants + "wait"))
      pids = try await scratch.pids()
      #expect(!tree.state.isGone)
    }
    try await waitUntil { !pids.contains(where: isRunning) }
  }

  @Test("the death of the supervisor is not mistaken for the end of the tree")
  func abandoned() async throws {
    let scratch = try ScratchDirectory()
    let script = #"until [ -e "$D/go" ]; do sleep 0.01; done; kill -9 $PPID; exec sleep 60"#
    let tree = try ProcessTree(scratch.shell(script))
    try "".write(toFile: scratch.path + "/go", atomically: false, encoding: .utf8)
    try await waitUntil { tree.state.isAbandoned }
    #expect(!tree.state.isGone)
    withExtendedLifetime(scratch) {}
  }
}
