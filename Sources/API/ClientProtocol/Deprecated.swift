// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "Increment")
public typealias Addition = Increment

@available(*, deprecated, renamed: "VIPClaim")
public typealias AddressClaim = VIPClaim

@available(*, deprecated, renamed: "VIPClaimEvent")
public typealias AddressDeed = VIPClaimEvent

@available(*, deprecated, renamed: "VIPClaimHistory")
public typealias AddressLedger = VIPClaimHistory

@available(*, deprecated, renamed: "VIPRelease")
public typealias AddressRelease = VIPRelease

@available(*, deprecated, renamed: "VIPReport")
public typealias AddressReport = VIPReport

@available(*, deprecated, renamed: "FencingTier")
public typealias AddressTier = FencingTier

@available(*, deprecated, renamed: "AddressCandidateReport")
public typealias CandidateReport = AddressCandidateReport

@available(*, deprecated, renamed: "StateQuery")
public typealias Examination = StateQuery

@available(*, deprecated, renamed: "StateQueryResult")
public typealias Finding = StateQueryResult

@available(*, deprecated, renamed: "RevisionTimestamp")
public typealias Moment = RevisionTimestamp

@available(*, deprecated, renamed: "IdempotentWriteStatus")
public typealias OperationFate = IdempotentWriteStatus

@available(*, deprecated, renamed: "IdempotencyKey")
public typealias OperationKey = IdempotencyKey

@available(*, deprecated, renamed: "PastAddressAssignment")
public typealias PastHold = PastAddressAssignment

@available(*, deprecated, renamed: "ReplyHeader")
public typealias ReplyStamp = ReplyHeader

@available(*, deprecated, renamed: "Privilege")
public typealias Right = Privilege

@available(*, deprecated, renamed: "AuthChange")
public typealias RightsChange = AuthChange

@available(*, deprecated, renamed: "AuthChangeError")
public typealias RightsFault = AuthChangeError

@available(*, deprecated, renamed: "AuthView")
public typealias RightsView = AuthView

@available(*, deprecated, renamed: "ServiceAddressResponse")
public typealias ServiceAnswer = ServiceAddressResponse

@available(*, deprecated, renamed: "ServiceAddressEntry")
public typealias ServiceEntry = ServiceAddressEntry

@available(*, deprecated, renamed: "AddressAssignment")
public typealias ServiceHold = AddressAssignment

@available(*, deprecated, renamed: "ServiceAddressOperation")
public typealias ServiceOperation = ServiceAddressOperation

@available(*, deprecated, renamed: "ServiceAddressOverview")
public typealias ServiceOverview = ServiceAddressOverview

@available(*, deprecated, renamed: "ServiceAddressRequest")
public typealias ServiceQuestion = ServiceAddressRequest

@available(*, deprecated, renamed: "AssignmentReason")
public typealias ServiceReason = AssignmentReason

@available(*, deprecated, renamed: "SessionSequence")
public typealias SessionStamp = SessionSequence

@available(*, deprecated, renamed: "MemberStatus")
public typealias Standing = MemberStatus

@available(*, deprecated, renamed: "StoreRejection")
public typealias StoreRefusal = StoreRejection

extension ServiceAddressOperation {
  @available(*, deprecated, renamed: "ServiceAddressOperation.Assignment")
  public typealias Turn = Assignment
}

extension ServiceAddressOverview {
  @available(*, deprecated, renamed: "ServiceAddressOverview.AddressStatus")
  public typealias Line = AddressStatus
}
