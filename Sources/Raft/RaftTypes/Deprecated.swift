// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "HardState")
public typealias Ballot = HardState

@available(*, deprecated, renamed: "FeatureLevel")
public typealias Level = FeatureLevel

@available(*, deprecated, renamed: "MemberEndpoints")
public typealias MemberPlace = MemberEndpoints

@available(*, deprecated, renamed: "PlannedMemberRole")
public typealias Prospect = PlannedMemberRole

@available(*, deprecated, renamed: "StateChecksum")
public typealias StateMark = StateChecksum
