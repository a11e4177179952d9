/** Handles SyncMirror: passes it to the part that copies the metadata of the mirror. */
import { syncMirror } from "../../../core/protocol/messages/sync-mirror.js"
import { handler } from "../services.js"

export const syncMirrorHandler = handler(syncMirror, (services, request) => services.syncMirror(request))
