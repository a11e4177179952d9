/**
 * Error classes of kafkajs that are never thrown here. They exist so that programs that refer to them load and compile.
 */
import { KafkaJSError, KafkaJSNonRetriableError } from "./errors.js"

export class KafkaJSRequestTimeoutError extends KafkaJSError {
  override name = "KafkaJSRequestTimeoutError"
}
export class KafkaJSConnectionClosedError extends KafkaJSError {
  override name = "KafkaJSConnectionClosedError"
}
export class KafkaJSMetadataNotLoaded extends KafkaJSError {
  override name = "KafkaJSMetadataNotLoaded"
}
export class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
  override name = "KafkaJSTopicMetadataNotLoaded"
}
export class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
  override name = "KafkaJSStaleTopicMetadataAssignment"
}
export class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
  override name = "KafkaJSServerDoesNotSupportApiKey"
}
export class KafkaJSPartialMessageError extends KafkaJSError {
  override name = "KafkaJSPartialMessageError"
}
export class KafkaJSGroupCoordinatorNotFound extends KafkaJSError {
  override name = "KafkaJSGroupCoordinatorNotFound"
}
export class KafkaJSLockTimeout extends KafkaJSError {
  override name = "KafkaJSLockTimeout"
}
export class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSError {
  override name = "KafkaJSUnsupportedMagicByteInMessageSet"
}
