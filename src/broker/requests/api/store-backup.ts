/**
 * CutLogs, CopyLogs, EndBackup and RecoverFromStore: the APIs of Ottla's backups in the object store.
 *
 * Behaviour: a broker without a store refuses to cut and copy, and answers RecoverFromStore with no partitions.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { copyLogs, cutLogs, endBackup, recoverFromStore } from "../../../core/protocol/messages/store-backup.js"
import { type ApiHandler, handler } from "../services.js"

const noStore = { errorCode: Errors.INVALID_CONFIG, errorMessage: "it lacks remote.log.storage.system.enable=true" }

export const storeBackupHandlers: readonly ApiHandler[] = [
  handler(cutLogs, ({ backup }, request) => backup?.CutLogs(request) ?? { ...noStore, cuts: [] }),
  handler(copyLogs, ({ backup }, request) => backup?.CopyLogs(request) ?? { ...noStore, copies: [] }),
  handler(endBackup, ({ backup }, request) => backup?.EndBackup(request) ?? {}),
  handler(recoverFromStore, ({ backup }, request) => backup?.RecoverFromStore(request) ?? { partitions: [] }),
]
