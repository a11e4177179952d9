/**
 * Handles AlterPartitionReassignments on a controller: moves partitions to other replicas. Brokers forward the request
 * to it.
 *
 * Behaviour: the response comes when the reassignments have started, not when they are complete. Each partition
 *            succeeds or fails separately (`controller/rules/reassignment.ts`). Versions: v1+ can forbid another
 *            replication factor (KIP-860). Source: KIP-455.
 */
import { alterPartitionReassignments } from "../../../core/protocol/messages/alter-partition-reassignments.js"
import { controllerHandler } from "../services.js"

export const alterPartitionReassignmentsHandler = controllerHandler(alterPartitionReassignments, (services, request) =>
  services.controller.alterPartitionReassignments(request),
)
