export const DEVICE_ID_RULE =
  "a device id has up to 128 ASCII letters, digits and - . % _ * ? ! ( ) , : = @ $ '"

/** Checks IoT Hub's rule for ids, without `+` and `#` (no topic) and `.` and `..` (no URL). */
export function isDeviceId(text: string): boolean {
  return /^[\w\-.%*?!(),:=@$']{1,128}$/.test(text) && !/^\.\.?$/.test(text)
}
