/** Handles AlterMirror and AlterMirrorPartitions on a controller. Brokers forward AlterMirror to it. */
import { alterMirror } from "../../../core/protocol/messages/alter-mirror.js"
import { alterMirrorPartitions } from "../../../core/protocol/messages/alter-mirror-partitions.js"
import { controllerHandler } from "../services.js"

export const alterMirrorHandlers = [
  controllerHandler(alterMirror, ({ controller }, request) => controller.alterMirror(request)),
  controllerHandler(alterMirrorPartitions, ({ controller }, request) => controller.alterMirrorPartitions(request)),
]
