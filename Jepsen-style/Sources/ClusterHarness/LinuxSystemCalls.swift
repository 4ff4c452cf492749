internal import Glibc

/// System calls that the Glibc module does not export. Each returns -1 on failure.
enum LinuxSystemCalls {
  private static let cloneNewNet: Int32 = 0x4000_0000  // linux/sched.h CLONE_NEWNET

  /// unshare(2): moves the calling thread into a new network namespace.
  static func enterNewNamespace() -> Int32 {
    function("unshare", (@convention(c) (Int32) -> Int32).self)?(cloneNewNet) ?? -1
  }

  /// setns(2): moves the calling thread into a network namespace.
  static func enter(namespace: Int32) -> Int32 {
    function("setns", (@convention(c) (Int32, Int32) -> Int32).self)?(namespace, cloneNewNet) ?? -1
  }

  /// memfd_create(2), with MFD_CLOEXEC.
  static func memoryFile() -> Int32 {
    typealias Create = @convention(c) (UnsafePointer<CChar>, UInt32) -> Int32
    return function("memfd_create", Create.self)?("command", 1) ?? -1
  }

  private static func function<Function>(_ name: String, _ type: Function.Type) -> Function? {
    dlsym(nil, name).map { unsafeBitCast($0, to: type) }
  }
}
