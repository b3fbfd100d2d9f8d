import { readFileSync } from 'node:fs';

const PAGE = readFileSync(new URL('../../docs/build/names-and-search.md', import.meta.url), 'utf8');

/** The manual's recipe for a search box. */
export const [, SHOPS, TRIGGERS] = Array.from(
  PAGE.matchAll(/^```sql\n(.*?)^```/gms),
  ([, sql]) => sql,
);
export const [, SEARCH] = /const SEARCH = '(.*)'/.exec(PAGE) ?? [];

interface Language {
  readonly name: string;
  readonly sentences: readonly string[];
  /** What a user types, and the positions of the sentences to find. */
  readonly searches: Readonly<Record<string, readonly number[]>>;
}

/** Model-written. Each language has a word of two characters, and a near miss. */
export const LANGUAGES: readonly Language[] = [
  {
    name: 'English',
    sentences: [
      'The TV arrived without its invoice',
      'Two invoices, or maybe three',
      'My voice is not heard',
    ],
    searches: { tv: [0], INVOICE: [0, 1], voice: [2], 'invoice OR': [1], 'NOT heard': [2] },
  },
  {
    name: 'German',
    sentences: ['Das Öl steht in der Großen Straße', 'Die Überweisung fehlt noch'],
    searches: { öl: [0], 'STRASSE grossen': [0], uberweisung: [1], strauss: [] },
  },
  {
    name: 'French',
    sentences: ['Où est le reçu de l’hôtel ?', 'Les œufs sont arrivés cassés'],
    searches: { où: [0], 'recu HOTEL': [0], oeufs: [1], classes: [] },
  },
  {
    name: 'Polish',
    sentences: ['Żółta paczka jedzie do Łodzi', 'Hasło już nie działa'],
    searches: { do: [0], 'zolta lodzi': [0], HASŁO: [1], masło: [] },
  },
  {
    name: 'Turkish',
    sentences: ['İstanbul şubesinde ışık yanmıyor', 'Su faturası çok yüksek'],
    searches: { ço: [1], istanbul: [0], IŞIK: [0], 'faturasi su': [1], aşık: [] },
  },
  {
    name: 'Vietnamese',
    sentences: ['Tôi chưa nhận được hóa đơn', 'Xe giao hàng đến muộn'],
    searches: { xe: [1], 'hoa don': [0], MUỘN: [1], muối: [] },
  },
  {
    name: 'Russian',
    sentences: ['Счёт пришёл не на тот адрес', 'Мой заказ ещё в пути'],
    searches: { на: [0], СЧЕТ: [0], 'еще заказ': [1], мои: [] },
  },
  {
    name: 'Arabic',
    sentences: ['لم تصل فاتورة هذا الشهر', 'أُرِيدُ تغيير كلمة المرور'],
    searches: { لم: [0], فاتوره: [0], 'اريد كلمة': [1], نافورة: [] },
  },
  {
    name: 'Hindi',
    sentences: ['मेरा खाता कल से बंद है।', 'खेती के लिए क़र्ज़ चाहिए'],
    searches: { कल: [0], खाता: [0], खेती: [1], कर्ज: [1], खत: [] },
  },
  {
    name: 'Chinese',
    sentences: ['上个月的发票金额不对', '我的iPhone收不到验证码', '车票已经发出'],
    searches: { 发票: [0], 票: [0, 2], '金额，发票': [0], iphone: [1], 验证码: [1], 票发: [] },
  },
  {
    name: 'Japanese',
    sentences: [
      '先月の請求書がまだ届きません',
      'パスワードとＩＤを忘れました',
      'バスの中に傘を置いた',
    ],
    searches: { 先月: [0], 請求書: [0], パス: [1], バス: [2], id: [1], 要求: [] },
  },
  {
    name: 'Korean',
    sentences: ['어제부터 계정이 잠겼습니다', '신용카드로 결제할 수 없어요'],
    searches: { 계정: [0], 카드: [1], '결제 신용': [1], 계절: [] },
  },
  {
    name: 'Thai',
    sentences: ['วันนี้เข้าสู่ระบบไม่ได้', 'ข้าวที่สั่งยังไม่มา', 'อยากได้เสื้อสีขาว'],
    searches: { มา: [1], ระบบ: [0], ข้าว: [1], ขาว: [2], ข่าว: [] },
  },
];
