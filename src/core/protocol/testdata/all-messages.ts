import type { Message } from "../message.js"
import * as controlRecords from "../messages/control-records.js"
import { consumerProtocolAssignment, consumerProtocolSubscription } from "../messages/consumer-protocol.js"
import { groupRecords } from "../messages/group-records.js"
import { requestHeader, responseHeader } from "../messages/headers.js"
import { apis, ottlaApis } from "../messages/index.js"
import { metadataRecords } from "../messages/metadata-records.js"
import { producerSnapshot } from "../messages/producer-snapshot.js"
import * as remoteLogRecords from "../messages/remote-log-records.js"
import * as shareStateRecords from "../messages/share-state-records.js"
import { transactionLogKey, transactionLogValue } from "../messages/transaction-records.js"
import { defaultPrincipalData } from "../messages/default-principal-data.js"

/** All declared messages of any kind that Kafka has too. */
export const kafkaMessages: readonly Message[] = [
  ...apis.flatMap((api) => [api.request, api.response]),
  ...metadataRecords,
  ...groupRecords.flatMap(({ key, value }) => [key, value]),
  ...Object.values(controlRecords),
  consumerProtocolSubscription,
  consumerProtocolAssignment,
  producerSnapshot,
  ...Object.values(remoteLogRecords),
  ...Object.values(shareStateRecords),
  defaultPrincipalData,
  transactionLogKey,
  transactionLogValue,
  requestHeader,
  responseHeader,
]

/** All declared messages. */
export const allMessages: readonly Message[] = [
  ...kafkaMessages,
  ...ottlaApis.flatMap((api) => [api.request, api.response]),
]
