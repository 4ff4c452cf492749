import Glibc

/// Wrappers for network_namespaces(7). The Glibc module does not export the GNU extensions setns(2)
/// and unshare(2), so they are looked up at run time.
enum NetworkNamespace {
  private typealias UnshareFunction = @convention(c) (Int32) -> Int32
  private typealias SetnsFunction = @convention(c) (Int32, Int32) -> Int32

  private static let cloneNewNet: Int32 = 0x4000_0000  // linux/sched.h CLONE_NEWNET

  /// Moves the calling thread into a new namespace and returns its descriptor.
  static func createAndEnter() throws -> Int32 {
    guard let unshare = dlsym(nil, "unshare").map({ unsafeBitCast($0, to: UnshareFunction.self) }),
      unshare(cloneNewNet) == 0
    else { throw NamespaceLab.SetupError(description: "no namespace of its own: \(errno)") }
    return try current()
  }

  /// Runs `body`, then restores the calling thread's namespace. Resuming a task may spawn a thread,
  /// which would inherit this thread's namespace.
  static func restoringCurrent<Result>(_ body: () throws -> Result) throws -> Result {
    let original = try current()
    defer { close(original) }
    let result = Swift.Result(catching: body)
    try enter(original)
    return try result.get()
  }

  /// Opens a descriptor for the calling thread's namespace.
  static func current() throws -> Int32 {
    let descriptor = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
      throw NamespaceLab.SetupError(description: "no namespace: \(errno)")
    }
    return descriptor
  }

  /// Moves the calling thread into the given namespace.
  static func enter(_ descriptor: Int32) throws {
    guard let setns = dlsym(nil, "setns").map({ unsafeBitCast($0, to: SetnsFunction.self) }),
      setns(descriptor, cloneNewNet) == 0
    else { throw NamespaceLab.SetupError(description: "cannot enter a namespace: \(errno)") }
  }
}
