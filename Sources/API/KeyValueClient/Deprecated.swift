// Type names of earlier releases, kept for source compatibility.

@_exported public import typealias ClientProtocol.AddressReport
@_exported public import typealias ClientProtocol.AddressTier
@_exported public import typealias ClientProtocol.ServiceReason
@_exported public import typealias ClientProtocol.Standing

@available(*, deprecated, renamed: "DeleteResponse")
public typealias DeleteAnswer = DeleteResponse

@available(*, deprecated, renamed: "MemberTargetRole")
public typealias MemberAim = MemberTargetRole

@available(*, deprecated, renamed: "MembershipResponse")
public typealias MembershipAnswer = MembershipResponse

@available(*, deprecated, renamed: "NodeInfoResponse")
public typealias NodeAnswer = NodeInfoResponse

@available(*, deprecated, renamed: "PutResponse")
public typealias PutAnswer = PutResponse

@available(*, deprecated, renamed: "SnapshotResponse")
public typealias SnapshotAnswer = SnapshotResponse

@available(*, deprecated, renamed: "IncrementResponse")
public typealias SumAnswer = IncrementResponse

@available(*, deprecated, renamed: "TransactionResponse")
public typealias TransactionAnswer = TransactionResponse

@available(*, deprecated, renamed: "UnknownOutcomePolicy")
public typealias UnknownOutcome = UnknownOutcomePolicy
