/** The version that the command reports. */
export { version } from "../../services/gateway/version.js"
