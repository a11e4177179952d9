/**
 * Handles ListPartitionReassignments on a controller: lists reassignments in progress. Brokers forward the request to
 * it.
 *
 * Behaviour: other partitions are omitted, also if they are requested. Source: KIP-455.
 */
import { listPartitionReassignments } from "../../../core/protocol/messages/list-partition-reassignments.js"
import { controllerHandler } from "../services.js"

export const listPartitionReassignmentsHandler = controllerHandler(listPartitionReassignments, (services, request) =>
  services.controller.listPartitionReassignments(request),
)
