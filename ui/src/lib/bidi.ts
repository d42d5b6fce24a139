// Removes bidirectional controls from everything that the UI displays. One in a queue name or an error from a server would reverse
// the text after it. Values keep their characters, so links, copying and requests still use the real name.

const BIDI_CONTROLS = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;
/** The symbol that `visible` uses for a hidden character. */
const REPLACEMENT = '\u25a1';

function neutralize(node: Node | null): void {
  const text = node?.nodeValue;
  if (node && text && text.search(BIDI_CONTROLS) >= 0) node.nodeValue = text.replace(BIDI_CONTROLS, REPLACEMENT);
}

/** Neutralizes a text node, or an element's tooltip. */
function neutralizeOwn(node: Node): void {
  neutralize(node instanceof Element ? node.getAttributeNode('title') : node);
}

function neutralizeTree(root: Node): void {
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_ELEMENT | NodeFilter.SHOW_TEXT);
  for (let node: Node | null = root; node; node = walker.nextNode()) neutralizeOwn(node);
}

/** Replaces the controls in text and tooltips under `root` before they are painted. Returns a function that stops it. */
export function guardTextDirection(root: Element): () => void {
  const observer = new MutationObserver((records) => {
    for (const { type, target, addedNodes } of records) {
      if (type === 'childList') addedNodes.forEach(neutralizeTree);
      else neutralizeOwn(target);
    }
  });
  neutralizeTree(root);
  observer.observe(root, { subtree: true, childList: true, characterData: true, attributeFilter: ['title'] });
  return () => observer.disconnect();
}
