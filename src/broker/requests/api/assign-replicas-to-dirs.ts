/**
 * Handles AssignReplicasToDirs on a controller: stores which log directories of a broker contain its replicas.
 *
 * Behaviour: a replica that was created again because its directory is missing leaves the in-sync and the eligible
 *            replicas (`controller/rules/directories.ts`). Only controllers serve this API. Source: KIP-858.
 */
import { assignReplicasToDirs } from "../../../core/protocol/messages/assign-replicas-to-dirs.js"
import { controllerHandler } from "../services.js"

export const assignReplicasToDirsHandler = controllerHandler(assignReplicasToDirs, (services, request) =>
  services.controller.assignReplicasToDirs(request),
)
