/** Defines the load with which the clients are compared for each codec. */
export const codecs = ["lz4", "snappy", "zstd", "gzip"] as const
export type Codec = (typeof codecs)[number]

export const codecPartitions = 12
export const codecRecordBytes = 1000
/** With its warm-up, a multiple of the 1,000 records that librdkafka's consumer waits for. */
export const codecRecords = 120_000
