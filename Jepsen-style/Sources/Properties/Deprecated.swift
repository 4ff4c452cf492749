// Type names of earlier releases, kept for source compatibility.

@available(*, deprecated, renamed: "BankTransferChecker")
public typealias BankChecker = BankTransferChecker

@available(*, deprecated, renamed: "ConsistencyProperty")
public typealias Property = ConsistencyProperty

@available(*, deprecated, renamed: "GrowOnlySetChecker")
public typealias SetChecker = GrowOnlySetChecker

@available(*, deprecated, renamed: "TimestampedOperation")
public typealias TimedCall = TimestampedOperation
