import { expect, test } from 'vitest';
import { readText } from './readText';

test('files are read as editors write them', async () => {
  const units = [0xfeff, 0x7b, 0xe9, 0x7d];
  const bytes = (little: boolean) => {
    const view = new DataView(new ArrayBuffer(8));
    units.forEach((unit, at) => view.setUint16(at * 2, unit, little));
    return new Blob([view]);
  };
  const files = [new Blob(['{é}']), new Blob(['\ufeff{é}']), bytes(true), bytes(false)];
  expect(await Promise.all(files.map(readText))).toEqual(['{é}', '{é}', '{é}', '{é}']);
});

test('a file that is not UTF-8 is read as Windows-1252', async () => {
  expect(await readText(new Blob([new Uint8Array([0x7b, 0xe9, 0x7d])]))).toBe('{é}');
});
