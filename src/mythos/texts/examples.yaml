by: {en: "Total {number} by {column}", ja: "{column}別の{number}は？"}
months: {en: "Total {number} per month", ja: "月別の{number}は？"}
most: {en: "Which {column} has the highest {number}?", ja: "{number}が一番多い{column}はどれですか？"}
