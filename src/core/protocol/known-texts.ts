/**
 * Parts of Apache Kafka's messages by which clients recognize a case, because its error code has other causes too.
 * Ottla's brokers write their messages with the same constants.
 */
export const knownTexts = {
  keyIsMissing: "Compacted topic cannot accept message without key",
  tieringIsOff: "Tiered Storage functionality is disabled",
  topologyHasChanged: "Topology updates are not supported",
  existingTopicDiffers: "Existing topic",
  creationIsDenied: "Unauthorized to CREATE",
} as const
