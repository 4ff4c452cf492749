// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "DirectoryLockError")
public typealias LockFault = DirectoryLockError
