/** Defines the calls for records: reading, searching and producing. */
export type RecordCalls = Record<never, never>
