// Re-exported because nearly every file of kvctl uses `CommandFailure` or `Printer`.
@_exported public import AdminSupport
@_exported public import CommandOutput
