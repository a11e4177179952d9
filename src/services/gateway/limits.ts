/**
 * Limits of the gateway: records in a request, records and bytes in a response, and group consumers at the same time.
 */

/** Consumers of groups. */
export const groupConsumersMax = 1_000
/** Records in one request. */
export const batchRecordsMax = 100_000
/** Records in one response. */
export const answerRecordsMax = 10_000
/** Stored size of the records in one response. */
export const answerBytesMax = 4 << 20
/** How long a poll may wait for records. */
export const pollTimeoutMsMax = 60_000
