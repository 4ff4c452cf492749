// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "CorruptionReport")
public typealias Damage = CorruptionReport

@available(*, deprecated, renamed: "RecoveryEpochMigration")
public typealias EpochChange = RecoveryEpochMigration

@available(*, deprecated, renamed: "FileSystemError")
public typealias FileFault = FileSystemError

@available(*, deprecated, renamed: "LogError")
public typealias LogFault = LogError

@available(*, deprecated, renamed: "LogInspectionResult")
public typealias LogFinding = LogInspectionResult

@available(*, deprecated, renamed: "UnrestorableSnapshot")
public typealias LostSnapshot = UnrestorableSnapshot

@available(*, deprecated, renamed: "MemberAddressOverrides")
public typealias MovedMembers = MemberAddressOverrides

@available(*, deprecated, renamed: "LogOpenResult")
public typealias Opening = LogOpenResult

@available(*, deprecated, renamed: "LogRecoveryDiagnostic")
public typealias RecoveryNote = LogRecoveryDiagnostic

@available(*, deprecated, renamed: "LogScrubber")
public typealias Scrub = LogScrubber

@available(*, deprecated, renamed: "SnapshotFileRepairer")
public typealias SnapshotMender = SnapshotFileRepairer

@available(*, deprecated, renamed: "SpareSegmentJob")
public typealias SpareOrder = SpareSegmentJob
