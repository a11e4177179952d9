/** The version that the command reports. */
export { version } from "../gateway/version.js"
