// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "HardState")
public typealias Ballot = HardState

@available(*, deprecated, renamed: "FeatureLevel")
public typealias Level = FeatureLevel

@available(*, deprecated, renamed: "MemberEndpoints")
public typealias MemberPlace = MemberEndpoints

@available(*, deprecated, renamed: "PlannedRole")
public typealias Prospect = PlannedRole

@available(*, deprecated, renamed: "StateChecksum")
public typealias StateMark = StateChecksum
