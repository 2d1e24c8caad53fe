package doctor

const sessionCheck = "session"

// Session reports the settings that change how PostgreSQL reads text. The parameter setting returns the
// session's value for a name.
func Session(setting func(name string) string) []Finding {
	var findings []Finding
	if encoding := setting("client_encoding"); encoding != "UTF8" && encoding != "SQL_ASCII" { // SQL_ASCII converts nothing
		findings = append(findings, Finding{
			Check: sessionCheck, Level: Warning, Found: "client_encoding is " + encoding,
			Why: "Go sends UTF-8, so PostgreSQL garbles or rejects text outside ASCII",
			Do:  "put client_encoding=UTF8 into the connection string of every Go program",
		})
	}
	if setting("standard_conforming_strings") == "off" {
		findings = append(findings, Finding{
			Check: sessionCheck, Level: Warning, Found: "standard_conforming_strings is off",
			Why: "pgx refuses the mode simple_protocol",
			Do:  "put standard_conforming_strings=on into the connection string",
		})
	}
	return findings
}
