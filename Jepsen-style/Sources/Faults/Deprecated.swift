// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "MembershipChangeKind")
public typealias Churn = MembershipChangeKind

@available(*, deprecated, renamed: "CrashKind")
public typealias Death = CrashKind

@available(*, deprecated, renamed: "SectorCorruption")
public typealias Decay = SectorCorruption

@available(*, deprecated, renamed: "FaultGenerator")
public typealias FaultSource = FaultGenerator

@available(*, deprecated, renamed: "LeaseReadMode")
public typealias LeaseReads = LeaseReadMode

@available(*, deprecated, renamed: "FeatureLevelScenario")
public typealias Levels = FeatureLevelScenario

@available(*, deprecated, renamed: "NetworkPath")
public typealias Path = NetworkPath

@available(*, deprecated, renamed: "FaultProfile")
public typealias Profile = FaultProfile

@available(*, deprecated, renamed: "SwarmConfiguration")
public typealias Swarm = SwarmConfiguration
