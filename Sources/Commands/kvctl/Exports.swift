// Re-exported because nearly every file of kvctl uses `CommandFailure` or `NumberFormat`.
@_exported public import AdminSupport
