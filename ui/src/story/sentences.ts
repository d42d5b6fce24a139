/** Splits a text into its sentences. A period between backticks is the user's text, and ends none. */
export function sentencesOf(text: string): string[] {
  const sentences = [''];
  for (const [index, part] of text.split(/(`[^`]*`)/).entries()) {
    const [first = '', ...rest] = index % 2 === 1 ? [part] : part.replace(/([.?]) /g, '$1\0').split('\0');
    sentences.push((sentences.pop() ?? '') + first, ...rest);
  }
  return sentences.map((sentence) => sentence.trim()).filter(Boolean);
}
