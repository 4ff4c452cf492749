// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "DirectoryLockError")
public typealias LockFault = DirectoryLockError

@available(*, deprecated, renamed: "FileOwnership")
public typealias Ownership = FileOwnership

@available(*, deprecated, renamed: "ProcFileReader")
public typealias ProcessFile = ProcFileReader
