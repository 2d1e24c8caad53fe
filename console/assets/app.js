// The pages work without this file. It adds "/" to search, and keeps the figures current.
'use strict';
const $ = (selector, root = document) => root.querySelector(selector);
const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];

document.addEventListener('keydown', (e) => {
  if (e.key !== '/' || e.ctrlKey || e.metaKey || e.target.closest('input, select, textarea')) return;
  e.preventDefault();
  $('[name=q]')?.focus();
});

// A page that answers a form has no address of its own. It takes another, so that Back does not ask to send the form again.
const address = $('[data-address]')?.dataset.address;
if (address) history.replaceState(null, '', address);

// A second click would only be told that the first one was faster.
let submittedAt = 0;
document.addEventListener('submit', (e) => {
  if (e.target.method !== 'post' || 'repeatable' in e.target.dataset) return;
  if (Date.now() - submittedAt < 5000) e.preventDefault();
  else submittedAt = Date.now();
});
window.addEventListener('pageshow', () => { submittedAt = 0; });

// A part keeps its content while the operator uses it: a button or link must not change under her hand.
document.addEventListener('input', (e) => e.target.closest('[data-live]')?.setAttribute('data-touched', ''));
let movedAt = 0;
document.addEventListener('pointermove', () => { movedAt = Date.now(); });
function inUse(part) {
  const selection = getSelection();
  const approached = Date.now() - movedAt < 3000 && part.matches(':hover') && $('form', part);
  return part.hasAttribute('data-touched') || approached || $('a:active, button:hover, form:focus-within, details[open] > form', part) ||
    (!selection.isCollapsed && selection.containsNode(part, true));
}

// The fields in which the operator has typed or pasted text.
const typedIn = (root) => $$('textarea, input:not([type]), input[type=text], input[type=search]', root)
  .filter((field) => field.value !== field.defaultValue);

// The page of an editor cannot be loaded again, and the browser must not store a payload. So the browser asks
// before a reload or a link drops an edit. A refused edit is unsaved too, although nothing was typed since.
let isSending = false;
document.addEventListener('submit', () => { isSending = true; });
window.addEventListener('beforeunload', (e) => {
  const editor = $('#editor');
  if (editor && !isSending && (typedIn(editor).length || $('[aria-invalid]', editor))) e.preventDefault();
  isSending = false;
});

// Returns the field of next that stands for field, if there is one.
function twinOf(field, next) {
  const home = (f) => f.parentElement.closest('[id]')?.id;
  return $$('input, select, textarea', next).find((other) => other.name === field.name && other.type === field.type && home(other) === home(field));
}

// Typed text moves into the new form. If that is gone, the text is shown above the page. A ticked box or a
// chosen answer does not move, because the operator decided it on the old figures. A box with data-keep
// does move: it is an option of the action, and confirms nothing.
function carryInput(part, next) {
  for (const box of $$('[data-keep]:checked', part)) {
    const twin = twinOf(box, next);
    if (!twin) continue;
    twin.checked = true;
    twin.closest('[data-live]')?.setAttribute('data-touched', '');
  }
  for (const menu of $$('select', part)) {
    const twin = twinOf(menu, next);
    if (twin && [...twin.options].some((option) => option.value === menu.value)) twin.value = menu.value;
  }
  for (const field of typedIn(part)) {
    const twin = twinOf(field, next);
    if (twin) {
      twin.value = field.value;
      twin.closest('[data-live]')?.setAttribute('data-touched', '');
    } else if (field.value && field.name !== 'confirm') {
      const kept = $('#kept-text').content.cloneNode(true);
      $('textarea', kept).value = field.value;
      $('#kept').append(kept);
    }
  }
}

function replace(part, next) {
  const stops = 'a, summary';
  const focused = $$(stops, part).indexOf(document.activeElement);
  for (const open of $$('details[id][open]', part)) $(`#${CSS.escape(open.id)}`, next)?.setAttribute('open', '');
  if (part.isEqualNode(next)) return;
  const field = $('form :focus', part);
  const focus = $$(stops, next)[focused] ?? (field && twinOf(field, next));
  carryInput(part, next);
  part.replaceWith(next);
  focus?.focus({ preventScroll: true });
}

// The markup of each part as the server sent it. The part itself also has the operator's changes.
// Two hidden fields hold the time at which the page was read, so their values are left out.
const readAt = /(<input type="hidden" name="(?:selection|at)") value="[^"]*"/g;
const markupOf = (root) => new Map($$('[data-live]', root).map((part) => [part.id, part.outerHTML.replace(readAt, '$1')]));
let shown = markupOf(document);

// A part in use that the server now sends differently is marked, and a note says that it is out of date.
// With force, it is replaced too.
function update(next, force) {
  const heading = $('h1').textContent;
  const current = markupOf(next);
  if ([...shown.keys()].join() !== [...current.keys()].join()) {
    replace($('#page'), $('#page', next));
    shown = new Map(current);
  }
  for (const fresh of $$('[data-live]', next)) {
    const part = document.getElementById(fresh.id);
    if (!part) continue;
    const held = !force && Boolean(inUse(part));
    part.toggleAttribute('data-held', held && shown.get(part.id) !== current.get(part.id));
    if (held) continue;
    shown.set(part.id, current.get(part.id));
    replace(part, fresh);
  }
  if (!$('[data-held]')) $('#held').replaceChildren();
  else if (!$('.held')) $('#held').append($('#held-note').content.cloneNode(true));
  document.title = next.title;
  document.body.className = next.body.className;
  // Screen readers hear a new heading, but not each new count.
  const words = (text) => text.replace(/[\d,]/g, '');
  if (words($('h1').textContent) !== words(heading)) $('#news').textContent = $('h1').textContent;
}

function warn(content) {
  if ($('#alert').textContent !== content.textContent) $('#alert').replaceChildren(...content.childNodes);
}

function turnStale() {
  document.body.classList.add('stale');
  document.title = 'No current figures · Semel';
  $('h1[data-calm]')?.replaceChildren('No current figures');
}

// After a failure the old figures stay, in grey, below the reason.
async function refresh({ force } = {}) {
  let seconds = 10;
  try {
    if (document.hidden) return schedule(1);
    const response = await fetch(location.href, { signal: AbortSignal.timeout(25000) });
    if (response.status === 401) { // the session has ended
      if (!typedIn(document).length) return location.reload(); // shows the sign-in
      warn($('#signed-out').content.cloneNode(true));
      turnStale();
      return schedule(seconds);
    }
    const next = new DOMParser().parseFromString(await response.text(), 'text/html');
    const alert = $('#alert', next);
    if (!alert || (!response.ok && !alert.firstElementChild)) throw new Error('not a page of the console');
    warn(alert);
    if (response.ok) {
      update(next, force);
      // A page that has reached its last state stops refreshing, but not before every part shows that state.
      seconds = Number(next.body.dataset.refresh) || ($('[data-held]') ? 10 : 0);
    } else turnStale();
  } catch {
    warn($('#offline').content.cloneNode(true));
    turnStale();
  }
  schedule(seconds);
}

// A link that loads this page again would erase typed text, so the page updates itself instead.
document.addEventListener('click', (e) => {
  if (!e.target.closest('a[data-again]') || !typedIn(document).length) return;
  e.preventDefault();
  refresh({ force: true });
});

let timer;
function schedule(seconds) {
  clearTimeout(timer);
  if (seconds) timer = setTimeout(refresh, 1000 * seconds);
}
schedule(Number(document.body.dataset.refresh));
