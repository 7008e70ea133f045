/**
 * A client can mark its connection with a private setting in its first frame. A server that is not ready accepts only
 * such connections. Other servers ignore the setting (RFC 9113 §6.5.2).
 */
import { FrameType } from "./frames.ts";

/** From the range that RFC 7540 §11.3 reserved for experiments. */
export const markSetting = 0xf171;

const frameHeaderBytes = 9;
const settingBytes = 6;

/** @param bytes what has arrived together with the preface. A marking client sends both in one write. */
export function isMarked(bytes: Buffer): boolean {
  if (bytes.length < frameHeaderBytes || bytes[3] !== FrameType.settings) return false;
  const end = Math.min(bytes.length, frameHeaderBytes + bytes.readUIntBE(0, 3));
  for (let at = frameHeaderBytes; at + settingBytes <= end; at += settingBytes) {
    if (bytes.readUInt16BE(at) === markSetting) return true;
  }
  return false;
}
