// Nearly every file of kvctl throws `CommandFailure` or formats `Figures`.
@_exported public import AdminSupport
