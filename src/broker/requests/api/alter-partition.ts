/**
 * Handles AlterPartition on a controller: changes the in-sync replicas of partitions, as their leaders request.
 *
 * Behaviour: each partition succeeds or fails separately (`controller/rules/alter-partition.ts`). NEW_LEADER_ELECTED:
 *            the change is done and has given the leadership to another broker. Only controllers serve this API.
 *            Source: KIP-497, 841, 903.
 */
import { alterPartition } from "../../../core/protocol/messages/alter-partition.js"
import { controllerHandler } from "../services.js"

export const alterPartitionHandler = controllerHandler(alterPartition, (services, request) =>
  services.controller.alterPartition(request),
)
